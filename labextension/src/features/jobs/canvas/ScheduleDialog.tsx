/** Runs the flow by the clock, where the surroundings of the canvas have no form for jobs. */

import { useId, useState, type JSX } from 'react';
import { isObject } from '../../../model/entry.js';
import { momentOfDay } from '../../../model/moment.js';
import { reasonOf } from '../../../model/reason.js';
import { useEditor } from '../../../canvas/context.js';
import { CrontabInput, EVERY_MORNING } from '../../../canvas/form/CrontabInput.js';
import { Dialog } from '../../../canvas/dialog/Dialog.js';

export function ScheduleDialog(): JSX.Element {
  const { ui, host, live } = useEditor();
  const id = useId();
  const [cron, setCron] = useState<string>(EVERY_MORNING);
  const [finding, setFinding] = useState('');
  const [isBusy, setBusy] = useState(false);
  const timezone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const close = (): void => {
    ui.set({ dialog: null });
  };
  const schedule = async (): Promise<void> => {
    setBusy(true);
    try {
      const job = await host.ask('hosting.schedule', { cron, timezone });
      const next = isObject(job) ? job['next_run'] : null;
      close();
      const when = typeof next === 'number' ? ` Next run: ${momentOfDay(next * 1000)}.` : '';
      live.say('info', `The flow is scheduled.${when}`);
    } catch (error) {
      setFinding(reasonOf(error));
      setBusy(false);
    }
  };
  return (
    <Dialog
      title="Schedule this flow"
      testId="schedule-dialog"
      onClose={close}
      foot={
        <>
          <button type="button" className="vgd-button" onClick={close}>
            Cancel
          </button>
          <button
            type="button"
            className="vgd-button vgd-button-primary"
            disabled={isBusy || cron.trim() === ''}
            data-testid="schedule-now"
            onClick={() => void schedule()}
          >
            Schedule
          </button>
        </>
      }
    >
      <p className="vgd-description vgd-form-intro">
        The flow is saved to its file as it is now, and runs from there.
      </p>
      <div className="vgd-field" data-invalid={finding !== ''}>
        <label htmlFor={id}>When ({timezone})</label>
        <CrontabInput id={id} testId="schedule-cron" value={cron} onChange={setCron} />
        {finding ? (
          <p className="vgd-finding" role="alert">
            {finding}
          </p>
        ) : null}
      </div>
    </Dialog>
  );
}
