/** Lists the values that an item hides from viewers, and lets its owner release each one. */

import { useCallback, useEffect, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { reasonOf } from '../../../model/reason.js';
import type { Shareable } from '../../../lab/spaces.js';

type Answer = Rest.Responses['listHiddenValues'];

export function HiddenValues(
  props: Shareable & { readonly isReport: boolean; readonly onChanged: () => void }
): JSX.Element {
  const { hub, space, kind, name, isReport, onChanged } = props;
  const [values, setValues] = useState<Answer['values']>([]);
  const [failure, setFailure] = useState('');
  const ask = useCallback(
    async (change?: object) => {
      try {
        const api = hub.home.inSpace(space);
        const method = change ? 'POST' : 'GET';
        const answer = await api.request(method, ['hidden-values'], change, { kind, name });
        setValues((answer as Answer).values);
        setFailure('');
      } catch (error) {
        setFailure(reasonOf(error));
      }
    },
    [hub, space, kind, name]
  );
  useEffect(() => void ask(), [ask]);
  // a report has no code, so it hides only the secrets, whose values the server leaves out
  const rows = isReport ? values.filter(row => row.value === null) : values;
  return (
    <div className="vgd-share-hidden" data-testid="share-hidden">
      {rows.length > 0 ? (
        <>
          <b>Hidden from viewers</b>
          <p>
            Code, fields, and logs hide these values. Results hide only the secrets. Releasing a
            value shows it in every item of this space.
          </p>
          <ul aria-label="Hidden from viewers">
            {rows.map(row => (
              <li key={row.id}>
                <div>
                  {row.value === null ? `Secret: ${row.name}` : <code>{row.value}</code>}
                  <small>{row.is_released ? `Released · ${row.place}` : row.place}</small>
                </div>
                {row.is_stored && !row.is_released ? (
                  <small>Stored secret</small>
                ) : (
                  <button
                    type="button"
                    aria-label={`${row.is_released ? 'Hide' : 'Release'} ${row.value ?? row.name}`}
                    data-testid="share-release"
                    onClick={() =>
                      void ask({ [row.is_released ? 'hide' : 'release']: [row.id] }).then(onChanged)
                    }
                  >
                    {row.is_released ? 'Hide' : 'Release'}
                  </button>
                )}
              </li>
            ))}
          </ul>
        </>
      ) : null}
      {failure ? (
        <p className="vgd-side-reason" role="alert">
          {failure}
        </p>
      ) : null}
    </div>
  );
}
