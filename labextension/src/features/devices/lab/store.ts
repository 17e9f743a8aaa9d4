/** The store of the Devices panel: polls the list of devices. */

import type * as Rest from '../../../generated/rest.js';
import { SideStore, type Requests } from '../../../lab/sidebar/store.js';

type DeviceList = Rest.Responses['listDevices'];

export class DeviceStore extends SideStore<DeviceList> {
  constructor(api: Requests) {
    super(api, { devices: [] }, async get => (await get(['devices'])) as DeviceList);
  }
}
