/** Prepares untrusted HTML for a sandboxed iframe. */

const POLICY = [
  "default-src 'none'",
  "script-src 'unsafe-inline' 'unsafe-eval'",
  "style-src 'unsafe-inline'",
  'img-src data: blob:'
].join('; ');

/** Adds a policy under which the page loads nothing. Without a theme, a report follows its frame. */
export function offlinePage(html: string, theme?: 'light' | 'dark'): string {
  const root = theme ? `<html data-theme="${theme}">` : '<html>';
  return `<!doctype html>${root}<meta http-equiv="Content-Security-Policy" content="${POLICY}">${html}`;
}
