/** The table of devices, with a filter, and the details of the selected one. */

import { Time } from '@jupyterlab/coreutils';
import { useState, type JSX } from 'react';
import type { Device } from '../../../generated/rest.js';
import { ConnectionStatus } from '../../../lab/sidebar/Section.js';
import { useSide } from '../../../lab/sidebar/store.js';
import { countText, shareText, UNKNOWN } from '../../../model/quantities.js';
import {
  badgeOf,
  COLUMNS,
  diskShare,
  labelTexts,
  matches,
  sorted,
  type Order
} from '../model/devices.js';
import { DeviceDetails } from './DeviceDetails.js';
import type { DeviceStore } from './store.js';

export function DevicesView({ store }: { readonly store: DeviceStore }): JSX.Element {
  const { devices, known, lost } = useSide(store);
  const [filter, setFilter] = useState('');
  const [order, setOrder] = useState<Order>({ column: 'State', isDescending: false });
  const [name, setName] = useState('');
  const shown = sorted(
    devices.filter(device => matches(device, filter)),
    order
  );
  const selected = devices.find(device => device.name === name);
  const online = devices.filter(device => device.online).length;
  const direction = order.isDescending ? 'descending' : 'ascending';
  return (
    <div className="vgd-side vgd-devices" data-lost={lost !== ''} data-testid="devices">
      <ConnectionStatus known={known} lost={lost} problem="" />
      <div className="vgd-devices-bar">
        <input
          type="search"
          data-autofocus
          aria-label="Filter devices"
          placeholder="Filter by name, state, label, flow, or version"
          value={filter}
          onChange={event => {
            setFilter(event.target.value);
          }}
        />
        <span data-testid="device-count">
          {known ? `${online} of ${devices.length} online` : ''}
          {filter ? `, ${shown.length} shown` : ''}
        </span>
      </div>
      <div className="vgd-devices-list">
        <table aria-label="Devices">
          <thead>
            <tr>
              {COLUMNS.map(column => (
                <th key={column} aria-sort={column === order.column ? direction : undefined}>
                  <button
                    type="button"
                    onClick={() => {
                      setOrder({
                        column,
                        isDescending: column === order.column && !order.isDescending
                      });
                    }}
                  >
                    {column}
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map(device => (
              <Row
                key={device.name}
                device={device}
                isSelected={device === selected}
                select={setName}
              />
            ))}
          </tbody>
        </table>
        {known && devices.length === 0 ? (
          <p className="vgd-side-empty">
            No devices have joined yet. Run <code>vgd ca token meter --uses 10</code> on the server.
            It prints the command to run on each device.
          </p>
        ) : null}
      </div>
      {selected ? (
        <DeviceDetails
          key={name}
          device={selected}
          store={store}
          onClose={() => {
            setName('');
          }}
        />
      ) : null}
    </div>
  );
}

function Row(props: {
  readonly device: Device;
  readonly isSelected: boolean;
  readonly select: (name: string) => void;
}): JSX.Element {
  const { device, isSelected, select } = props;
  const { name, state, online, problem } = device;
  const seen = new Date(device.last_seen * 1000);
  return (
    <tr data-testid={`device-${name}`} data-selected={isSelected}>
      <td>
        <button
          type="button"
          aria-expanded={isSelected}
          onClick={() => {
            select(isSelected ? '' : name);
          }}
        >
          {name}
        </button>
      </td>
      <td data-presence={state}>
        {state} {problem ? <mark title={problem}>{badgeOf(device)}</mark> : null}
      </td>
      <td title={seen.toLocaleString()}>{online ? 'now' : Time.formatHuman(seen)}</td>
      <td className="vgd-devices-version" title={device.version}>
        {device.version}
      </td>
      <td className="vgd-devices-wrap">{labelTexts(device).join(', ') || UNKNOWN}</td>
      <td className="vgd-devices-wrap">{device.flows.join(', ') || UNKNOWN}</td>
      <td>{countText(device.backlog)}</td>
      <td>{shareText(diskShare(device))}</td>
    </tr>
  );
}
