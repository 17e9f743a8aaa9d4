/** The details of a machine in the Mesh panel: its properties, flows and links. */

import type { JSX } from 'react';
import { rateText, stepsText } from '../../../canvas/overlay/format.js';
import { shortName, type Machine, type MeshSnapshot } from '../model/mesh.js';
import { Facts } from '../../../lab/sidebar/Facts.js';
import { Section } from '../../../lab/sidebar/Section.js';
import { clockText, latencyText, lossText, pathText, roleText } from './format.js';

interface DetailsProps {
  readonly machine: Machine;
  readonly snapshot: MeshSnapshot;
  readonly choose: (id: string) => void;
  readonly showFlow: (name: string) => void;
}

export function MachineDetails(props: DetailsProps): JSX.Element {
  const { machine, showFlow } = props;
  const { name, state, reason, since, load, memory_bytes, parts } = machine;
  const labels = Object.entries(machine.labels).map(([key, value]) => `${key}=${value}`);
  const facts = [
    ['Role', roleText(machine)],
    ['State', `${state} since ${clockText(since)}`],
    ['Gossip', machine.gossip],
    ['Load', load === null ? '' : `${load.toFixed(2)} cores`],
    ['Memory', memory_bytes === null ? '' : `${Math.round(memory_bytes / 1e6)} MB`],
    ['Labels', labels.join(', ')],
    ['Version', machine.version],
    ['Address', machine.address]
  ] as const;
  return (
    <>
      <div className="vgd-mesh-about" data-state={state}>
        <p className="vgd-mesh-name">
          <i className="vgd-side-dot" /> {name}
        </p>
        {reason ? <p className="vgd-side-reason">{reason}</p> : null}
        <Facts facts={facts.filter(([, value]) => value)} />
      </div>
      {machine.role === 'worker' ? (
        <Section
          title={state === 'apart' ? 'Last known flows' : 'Running flows'}
          count={parts.length}
          empty={<p className="vgd-side-empty">No flows.</p>}
        >
          {parts.map(part => (
            <li key={part.copy} data-state={part.state}>
              <button
                type="button"
                className="vgd-mesh-row"
                title="Show this flow and its log"
                data-testid={`mesh-part-${part.copy}`}
                onClick={() => {
                  showFlow(part.deployment);
                }}
              >
                <i className="vgd-side-dot" />
                <span className="vgd-side-name">{part.copy}</span>
                <span className="vgd-side-figure">
                  {part.state === 'running' ? stepsText(part.rate) : part.state} ›
                </span>
              </button>
            </li>
          ))}
        </Section>
      ) : null}
      <LinkTable {...props} />
    </>
  );
}

function LinkTable({ machine, snapshot, choose }: DetailsProps): JSX.Element | null {
  const byId = new Map(snapshot.machines.map(each => [each.id, each]));
  const rows = snapshot.links
    .filter(({ source, target }) => source === machine.id || target === machine.id)
    .flatMap(link => {
      const other = byId.get(link.source === machine.id ? link.target : link.source);
      return other ? [{ link, other }] : [];
    })
    .toSorted((one, next) => Number(one.link.state === 'up') - Number(next.link.state === 'up'));
  if (rows.length === 0) return null;
  return (
    <section aria-label="Links">
      <header>
        <h2>Links</h2>
        <span>{rows.length}</span>
      </header>
      <table className="vgd-mesh-links">
        <thead>
          <tr>
            <th>To</th>
            <th>Latency</th>
            <th>Loss</th>
            <th>Messages</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(({ link, other }) => (
            <tr key={other.id}>
              <td>
                <button
                  type="button"
                  onClick={() => {
                    choose(other.id);
                  }}
                >
                  {shortName(other)}
                </button>{' '}
                {pathText(link)}
              </td>
              <td>{latencyText(link) || '–'}</td>
              <td>{lossText(link) || '–'}</td>
              <td>{link.rate === null ? '–' : rateText(link.rate)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
