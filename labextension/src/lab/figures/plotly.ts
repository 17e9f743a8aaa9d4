/** Loads Plotly from the server on first use. */

export interface Plotly {
  react(element: HTMLElement, data: unknown, layout: unknown, config: unknown): Promise<Drawn>;
  purge(element: HTMLElement): void;
}

/** Returns a function that loads Plotly once, and retries after a failure. */
export function plotlyLoader(fetchScript: () => Promise<Blob>): () => Promise<Plotly> {
  let loading: Promise<Plotly> | null = null;
  const load = async (): Promise<Plotly> => {
    const url = URL.createObjectURL(await fetchScript());
    try {
      await import(/* webpackIgnore: true */ url);
    } finally {
      URL.revokeObjectURL(url);
    }
    return (window as unknown as { Plotly: Plotly }).Plotly;
  };
  return () =>
    (loading ??= load().catch((error: unknown) => {
      loading = null;
      throw error;
    }));
}

interface Drawn extends HTMLElement {
  on(event: string, listener: (details: Readonly<Record<string, unknown>>) => void): void;
}
