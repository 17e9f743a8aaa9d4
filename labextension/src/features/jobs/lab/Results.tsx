/** The Results page of a job: charts of its results over time. */

import type { JSX } from 'react';
import { Chart } from '../../../canvas/Chart.js';
import type { Job } from '../model/jobs.js';
import { chartsOf } from '../model/results.js';
import { useRuns } from './useRuns.js';

const HEIGHT = 96;
const WIDTH = 260;

export function Results({ job }: { readonly job: Job }): JSX.Element {
  const { runs, failure } = useRuns(job);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  const charts = chartsOf(runs ?? []);
  if (runs && charts.length === 0) {
    return (
      <p className="vgd-side-empty">
        No successful runs yet. Values that a notebook records with{' '}
        <code>vgd_kernel.result(name, value)</code> are plotted here.
      </p>
    );
  }
  return (
    <div data-testid="results">
      {charts.map(chart => (
        <section key={chart.title} className="vgd-result" aria-label={chart.title}>
          <h3>{chart.title}</h3>
          <Chart picture={chart} width={WIDTH} height={HEIGHT} small />
        </section>
      ))}
    </div>
  );
}
