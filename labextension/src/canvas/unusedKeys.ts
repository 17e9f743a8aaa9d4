/** Forwards shortcuts that the canvas does not handle to its host. */

/** A bubbling event with the keyboard event as `detail`. A listener that uses it cancels it. */
export const UNUSED_KEY = 'vgd-key';

/** Forwards chords such as Ctrl+S. Plain keys would cut or delete the surrounding cells. */
export function offerKey(event: KeyboardEvent): void {
  const isChord = event.ctrlKey || event.metaKey || event.altKey || /^F\d/.test(event.key);
  if (!isChord || event.defaultPrevented) return;
  const offer = new CustomEvent(UNUSED_KEY, { detail: event, bubbles: true, cancelable: true });
  if (!event.target?.dispatchEvent(offer)) event.preventDefault();
}
