/** The tabbed pages of an expanded sidebar item. */

import { useState, type JSX, type ReactNode } from 'react';

export function Pages(props: {
  /** The item's name, for screen readers. */
  readonly of: string;
  readonly pages: readonly (readonly [id: string, title: string, page: () => ReactNode])[];
}): JSX.Element {
  const { of, pages } = props;
  const [open, setOpen] = useState(pages[0]?.[0]);
  return (
    <>
      <div className="vgd-side-pages" role="group" aria-label={`Views of ${of}`}>
        {pages.map(([id, title]) => (
          <button
            key={id}
            type="button"
            aria-pressed={id === open}
            data-testid={`page-${id}`}
            onClick={() => {
              setOpen(id);
            }}
          >
            {title}
          </button>
        ))}
      </div>
      {pages.find(([id]) => id === open)?.[2]()}
    </>
  );
}
