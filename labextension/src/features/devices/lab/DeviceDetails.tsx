/** The details of a device: properties, labels, log and actions. */

import { useState, type JSX } from 'react';
import type { Device, Responses } from '../../../generated/rest.js';
import { Facts } from '../../../lab/sidebar/Facts.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { RemoveButton } from '../../../lab/sidebar/RemoveButton.js';
import { useSide } from '../../../lab/sidebar/store.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { bytesText, UNKNOWN } from '../../../model/quantities.js';
import { reasonOf } from '../../../model/reason.js';
import { labelChanges, labelTexts } from '../model/devices.js';
import type { DeviceStore } from './store.js';

interface Props {
  readonly device: Device;
  readonly store: DeviceStore;
}

export function DeviceDetails(props: Props & { readonly onClose: () => void }): JSX.Element {
  const { device, store, onClose } = props;
  const { name, online, problem } = device;
  const { permissions } = useSide(store);
  const { busy, refused, ask } = useChange(store);
  const [log, setLog] = useState('');
  const [mayChange, mayRevoke] = [
    permissions.has('workers:change'),
    permissions.has('servers:change')
  ];
  const readLog = async (): Promise<void> => {
    setLog('Loading…');
    try {
      const answer = await store.api.request('GET', ['devices', name, 'log']);
      setLog((answer as Responses['getDeviceLog']).lines.join('\n') || 'The log is empty.');
    } catch (error) {
      setLog(reasonOf(error));
    }
  };
  const buttons = (
    <>
      <button type="button" disabled={!online} onClick={() => void readLog()}>
        {log ? 'Refresh log' : 'Show log'}
      </button>
      {mayChange ? (
        <button
          type="button"
          disabled={busy || !online}
          onClick={() => {
            ask('POST', ['devices', name, 'restart']);
          }}
        >
          Restart worker
        </button>
      ) : null}
      {mayRevoke && device.clones > 0 ? (
        <button
          type="button"
          disabled={busy}
          onClick={() => {
            ask('DELETE', ['devices', name, 'clones']);
          }}
        >
          Forget clones
        </button>
      ) : null}
    </>
  );
  return (
    <section className="vgd-devices-details" aria-label={name} data-testid="device-details">
      <div>
        <div className="vgd-side-actions">
          <h3>{name}</h3>
          <button type="button" onClick={onClose}>
            Close
          </button>
        </div>
        {problem ? <p className="vgd-side-reason">{problem}</p> : null}
        <Facts
          facts={[
            ['Host', `${device.hostname || UNKNOWN} at ${device.address} (${device.connection})`],
            ['Last seen', new Date(device.last_seen * 1000).toLocaleString()],
            ['Version', device.version],
            ['Disk', `${bytesText(device.disk_bytes)} of ${bytesText(device.disk_limit_bytes)}`]
          ]}
        />
        {mayChange ? (
          <Labels key={labelTexts(device).join()} device={device} store={store} />
        ) : null}
        {mayRevoke && !online ? (
          <RemoveButton
            name={name}
            question="Remove this device and revoke its certificate?"
            busy={busy}
            onRemove={() => {
              ask('DELETE', ['devices', name]);
            }}
          >
            {buttons}
          </RemoveButton>
        ) : (
          <div className="vgd-side-actions">{buttons}</div>
        )}
        <RequestError refused={refused} />
      </div>
      {log ? (
        <pre role="log" aria-label={`Log of ${name}`}>
          {log}
        </pre>
      ) : null}
    </section>
  );
}

function Labels({ device, store }: Props): JSX.Element {
  const [text, setText] = useState(labelTexts(device).join(', '));
  const { busy, refused, ask } = useChange(store);
  const [path, reset] = [['devices', device.name], Object.keys(device.label_overrides)];
  const labels = labelChanges(device.labels, text);
  return (
    <form
      onSubmit={event => {
        event.preventDefault();
        ask('PATCH', path, { labels });
      }}
    >
      <div className="vgd-side-actions">
        <input
          aria-label="Labels"
          aria-invalid={!labels}
          placeholder="role=meter, site=plant-1"
          value={text}
          onChange={event => {
            setText(event.target.value);
          }}
        />
        <button type="submit" disabled={busy || Object.keys(labels ?? {}).length === 0}>
          Save labels
        </button>
        <button
          type="button"
          title="Use the labels that the device declares"
          disabled={busy || reset.length === 0}
          onClick={() => {
            ask('PATCH', path, { reset });
          }}
        >
          Reset
        </button>
      </div>
      {labels ? null : <p>Enter KEY=VALUE pairs, separated by commas.</p>}
      <RequestError refused={refused} />
    </form>
  );
}
