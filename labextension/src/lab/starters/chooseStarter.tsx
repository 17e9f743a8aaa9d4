/** The dialog behind the launcher's Starters tile. */

import { Dialog } from '@jupyterlab/apputils';
import { StarterCard } from './StarterCard.js';
import type { Starter } from './starters.js';

/** Resolves to the chosen starter, to `flow-file` for an empty flow file, or to null. */
export async function chooseStarter(
  starters: readonly Starter[]
): Promise<Starter | 'flow-file' | null> {
  const choice: { starter?: Starter } = {};
  const choose = (starter: Starter): void => {
    choice.starter = starter;
    dialog.reject();
  };
  const dialog = new Dialog({
    title: 'Open a starter as a notebook',
    body: (
      <div className="vgd-starters vgd-starters-dialog" data-testid="starters-dialog">
        <div>
          {starters.map(starter => (
            <StarterCard
              key={starter.name}
              starter={starter}
              onChoose={() => {
                choose(starter);
              }}
            />
          ))}
        </div>
      </div>
    ),
    buttons: [
      Dialog.createButton({
        label: 'New Flow File',
        caption: 'Create an empty canvas without code, which is saved as JSON',
        accept: true
      }),
      Dialog.cancelButton()
    ]
  });
  // The dialog would take Enter for its default button.
  const onKeyDown = (event: KeyboardEvent): void => {
    const { target } = event;
    const isCard = target instanceof HTMLButtonElement && target.closest('.vgd-starters-dialog');
    if (event.key === 'Enter' && isCard) event.stopPropagation();
  };
  document.addEventListener('keydown', onKeyDown, true);
  try {
    const { button } = await dialog.launch();
    return button.accept ? 'flow-file' : (choice.starter ?? null);
  } finally {
    document.removeEventListener('keydown', onKeyDown, true);
  }
}
