/** The progress of a package installation with a Cancel button, or its errors. */

import type { JSX } from 'react';
import { useEditor } from '../../../canvas/context.js';
import { useInstallation } from './installationStore.js';

export function InstallationState(): JSX.Element | null {
  const { host } = useEditor();
  const installer = useInstallation();
  const { status } = installer;
  if (!status || status.state === 'done') return null;
  if (!installer.isRunning) {
    const errors = status.state === 'cancelled' ? ['The installation was canceled.'] : [];
    return (
      <p className="vgd-finding vgd-install-errors" role="alert" data-testid="install-errors">
        {[...status.errors, ...errors].join('\n')}
      </p>
    );
  }
  const [done, all] = [status.installed.length + status.errors.length, status.packages.length];
  return (
    <div className="vgd-installing" data-testid="installing">
      <div>
        <span role="status">
          Installing{all > 1 ? ` ${Math.min(done + 1, all)} of ${all}` : '…'}
        </span>
        <small>{status.text}</small>
        <progress aria-label="Installation" {...(all > 1 ? { max: all, value: done } : {})} />
      </div>
      <button
        type="button"
        className="vgd-button"
        data-testid="install-cancel"
        onClick={() => {
          installer.cancel(host);
        }}
      >
        Cancel
      </button>
    </div>
  );
}
