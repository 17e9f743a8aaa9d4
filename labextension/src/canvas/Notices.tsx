/** Shows the persistent banner and the latest notice over the stage. */

import { useEffect, type JSX } from 'react';
import { useEditor, useLive } from './context.js';
import { Icon } from './icons.js';

/** Notices are dismissed after this time, except for errors and those with a button. */
const DISMISS_MS = 8000;

export function Messages(): JSX.Element {
  const { live } = useEditor();
  const notice = useLive(live, store => store.notice(), 'notes');
  const banner = useLive(live, store => store.banner(), 'notes');
  useEffect(() => {
    if (!notice || notice.level === 'error' || notice.offer) return;
    const timer = setTimeout(live.dismiss, DISMISS_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [live, notice]);
  return (
    <>
      {banner ? (
        <div className="vgd-message" data-level="warn" role="alert" data-testid="banner">
          {banner}
        </div>
      ) : null}
      {notice && !banner.endsWith(notice.message) ? (
        <div className="vgd-message" data-level={notice.level} role="alert" data-testid="notice">
          <span>{notice.message}</span>
          {notice.offer ? (
            <button
              type="button"
              className="vgd-button"
              data-testid="notice-offer"
              onClick={() => {
                live.dismiss(); // first, because the offer may show a notice of its own
                notice.offer?.run();
              }}
            >
              {notice.offer.label}
            </button>
          ) : null}
          <button type="button" className="vgd-tool" aria-label="Dismiss" onClick={live.dismiss}>
            <Icon name="close" size={12} />
          </button>
        </div>
      ) : null}
    </>
  );
}
