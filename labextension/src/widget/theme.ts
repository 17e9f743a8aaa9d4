/**
 * Detects a dark theme from the body in JupyterLab, marimo and VS Code, or else from the system.
 */

export function isDark(): boolean {
  const light = document.body.dataset['jpThemeLight'];
  if (light !== undefined) return light === 'false';
  if (document.body.matches('.dark, .vscode-dark')) return true;
  if (document.body.matches('.light, .vscode-light')) return false;
  return matchMedia('(prefers-color-scheme: dark)').matches;
}

export function onThemeChange(callback: () => void, signal: AbortSignal): void {
  const observer = new MutationObserver(callback);
  observer.observe(document.body, {
    attributes: true,
    attributeFilter: ['data-jp-theme-light', 'class']
  });
  const system = matchMedia('(prefers-color-scheme: dark)');
  system.addEventListener('change', callback, { signal });
  signal.addEventListener('abort', () => {
    observer.disconnect();
  });
}
