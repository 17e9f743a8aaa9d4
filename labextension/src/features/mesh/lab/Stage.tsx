/** The mesh diagram: machines as buttons, and links as lines between them. */

import { useEffect, useMemo, useRef, useState, type JSX, type KeyboardEvent } from 'react';
import { flowLevel, percentText } from '../../../canvas/overlay/format.js';
import {
  machineMatches,
  shortName,
  type Machine,
  type MeshLink,
  type MeshSnapshot
} from '../model/mesh.js';
import { routeOf, layOutMesh, spread, type MeshLayout } from '../model/meshLayout.js';
import { linkText, roleText } from './format.js';

/** With more links than this, only wires and degraded links are labeled. */
const MAX_LABELS = 6;

/** Mean width of a letter of a label. */
const LETTER_PX = 6;

const STEPS: Readonly<Record<string, number>> = {
  ArrowRight: 1,
  ArrowDown: 1,
  ArrowLeft: -1,
  ArrowUp: -1
};

interface StageProps {
  readonly snapshot: MeshSnapshot;
  readonly chosen: string;
  readonly query: string;
  readonly choose: (id: string) => void;
}

export function Stage({ snapshot, chosen, query, choose }: StageProps): JSX.Element {
  const stage = useRef<HTMLDivElement>(null);
  const [{ width, height }, setSize] = useState({ width: 0, height: 0 });
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      if (entry) setSize(entry.contentRect);
    });
    if (stage.current) observer.observe(stage.current);
    return () => {
      observer.disconnect();
    };
  }, []);
  const { machines } = snapshot;
  const layout = useMemo(() => layOutMesh(machines, width, height), [machines, width, height]);
  const byId = new Map(machines.map(machine => [machine.id, machine]));
  const ordered = [...layout.places.keys()].flatMap(id => byId.get(id) ?? []);
  const stop = byId.has(chosen) ? chosen : ordered[0]?.id;
  const marks = new Map<string, string>();
  for (const { source, target, state } of snapshot.links) {
    if (source === chosen || target === chosen)
      marks.set(source === chosen ? target : source, state);
    else if (!chosen && state !== 'up') marks.set(source, state).set(target, state);
  }
  // a single tab stop; the arrow keys move between machines
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') choose('');
    const step = STEPS[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const buttons = [...(stage.current?.querySelectorAll('button') ?? [])];
    const index = buttons.findIndex(button => button === event.target);
    buttons.at((index + step) % buttons.length)?.focus();
  };
  return (
    <div ref={stage} className="vgd-mesh-stage" data-shape={layout.shape} data-testid="mesh-stage">
      <div
        role="toolbar"
        aria-label="Machines"
        style={{ height: layout.height }}
        onKeyDown={onKeyDown}
      >
        {layout.headings.map(({ text, y }) => (
          <span key={text} className="vgd-mesh-heading" style={{ top: y }}>
            {text}
          </span>
        ))}
        {layout.shape === 'ring' ? (
          <Links snapshot={snapshot} layout={layout} chosen={chosen} />
        ) : null}
        {ordered.map(machine => {
          const { x, y } = layout.places.get(machine.id) ?? { x: 0, y: 0 };
          const { box } = layout;
          return (
            <button
              key={machine.id}
              type="button"
              className="vgd-mesh-machine"
              style={{ left: x - box.width / 2, top: y - box.height / 2, ...box }}
              title={`${machine.name}: ${roleText(machine)}, ${machine.state}`}
              tabIndex={machine.id === stop ? 0 : -1}
              aria-pressed={machine.id === chosen}
              data-state={machine.state}
              data-link={marks.get(machine.id)}
              data-role={machine.role}
              data-dimmed={!machineMatches(machine, query)}
              data-testid={`mesh-${machine.id}`}
              onClick={() => {
                choose(machine.id === chosen ? '' : machine.id);
              }}
            >
              <Face machine={machine} isCard={layout.shape === 'ring'} />
            </button>
          );
        })}
      </div>
    </div>
  );
}

function Face(props: { readonly machine: Machine; readonly isCard: boolean }): JSX.Element {
  const { machine, isCard } = props;
  const { state, load, leads, parts, role } = machine;
  const flows = [...new Set(parts.map(({ deployment }) => deployment))];
  const idle = role === 'worker' ? 'no flows' : machine.version;
  return (
    <>
      <span className="vgd-mesh-title">
        <i className="vgd-side-dot" />
        <b>{shortName(machine)}</b>
        {leads ? <em>leader</em> : null}
        {!isCard && parts.length > 0 ? <small>{parts.length}</small> : null}
      </span>
      {isCard ? (
        <>
          <span>
            {role === 'peer' ? roleText(machine) : role}
            {state === 'alive' ? '' : ` · ${state}`}
            {load === null ? '' : ` · load ${percentText(load)}`}
          </span>
          <span className="vgd-mesh-flows">
            {flows.length > 0 ? flows.map(flow => <code key={flow}>{flow}</code>) : idle}
          </span>
        </>
      ) : null}
    </>
  );
}

function Links(props: {
  readonly snapshot: MeshSnapshot;
  readonly layout: MeshLayout;
  readonly chosen: string;
}): JSX.Element {
  const { snapshot, layout, chosen } = props;
  const touches = ({ source, target }: MeshLink): boolean => source === chosen || target === chosen;
  // draw degraded links last, so that they are on top
  const links = snapshot.links.toSorted(
    (a, b) => Number(b.state === 'up') - Number(a.state === 'up')
  );
  const routes = links.flatMap(link => {
    const [from, to] = [link.source, link.target].map(id => layout.places.get(id));
    const relay =
      layout.places.get(`worker/${link.via}`) ?? layout.places.get(`server/${link.via}`);
    const key = `${link.source} ${link.target}`;
    return from && to ? [{ key, link, ...routeOf(from, to, relay) }] : [];
  });
  const labelled = routes.filter(({ link }) => {
    if (!linkText(link)) return false;
    if (chosen) return touches(link);
    return routes.length <= MAX_LABELS || link.kind === 'wire' || link.state !== 'up';
  });
  const labels = spread(
    labelled.map(({ link, label }) => ({
      ...label,
      width: 16 + LETTER_PX * linkText(link).length
    })),
    layout
  );
  return (
    <>
      <svg aria-hidden="true">
        {routes.map(({ key, link, path }) => (
          <path
            key={key}
            d={path}
            data-kind={link.kind}
            data-state={link.state}
            data-level={flowLevel(link.rate ?? 0)}
            data-dimmed={chosen !== '' && !touches(link)}
          />
        ))}
      </svg>
      {labelled.map(({ key, link }, index) => (
        <span
          key={key}
          className="vgd-mesh-label"
          style={{ left: labels[index]?.x, top: labels[index]?.y }}
          data-kind={link.kind}
          data-state={link.state}
        >
          {linkText(link)}
        </span>
      ))}
    </>
  );
}
