/** The capacity forecast: the cluster's headroom, and resources that are approaching a limit. */

import { useMemo, type JSX } from 'react';
import { forecastFigure, Plot, useRecording } from '../../monitoring/lab/api.js';
import { useHealing } from './useHealing.js';
import type * as Rest from '../../../generated/rest.js';

/** Further forecasts are shown without a chart. */
const MAX_DRAWN = 3;

const MODES: Readonly<Record<string, string>> = {
  off: 'Self-healing is turned off.',
  'dry-run': 'Self-healing is in dry-run mode and makes no changes.'
};

export function CapacityForecast(): JSX.Element {
  const { capacity, forecasts = [], mode = '' } = useHealing();
  const soonest = forecasts.toSorted(
    (a, b) => (a.reached ?? Number.MAX_VALUE) - (b.reached ?? Number.MAX_VALUE)
  );
  return (
    <section aria-label="Capacity forecast" data-testid="outlook">
      <header>
        <h2>Capacity forecast</h2>
      </header>
      <p className="vgd-side-empty">
        {capacity?.sentence} {forecasts.length === 0 ? 'No resource is approaching its limit.' : ''}{' '}
        {MODES[mode]}
      </p>
      {soonest.map((forecast, at) => (
        <div key={`${forecast.kind} ${forecast.worker}`} className="vgd-ops-forecast">
          <p className="vgd-side-empty">{forecast.sentence}</p>
          {at < MAX_DRAWN ? <ForecastChart forecast={forecast} /> : null}
        </div>
      ))}
    </section>
  );
}

function ForecastChart({ forecast }: { readonly forecast: Rest.Forecast }): JSX.Element {
  const { series, worker, kind } = forecast;
  const past = useRecording({ name: series, worker, span: '21600', points: '120' });
  const figure = useMemo(() => forecastFigure(forecast, past), [forecast, past]);
  return <Plot figure={figure} height={150} label={`Forecast of ${kind} on ${worker}`} />;
}
