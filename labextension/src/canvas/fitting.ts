/** Shows a tab as a whole while nobody works on it; later its view keeps its scale. */

import { useEffect, useRef, type RefObject } from 'react';
import { useEditor } from './context.js';
import type { Graph } from './graph.js';
import { focusedElement } from './shadowDom.js';

/** By these a person begins to work. */
const WORK = ['pointerdown', 'keydown', 'click', 'wheel'] as const;

/**
 * Fits the view when a tab is first drawn, while the page around it is laid out, when a node displays
 * its first picture, and when nodes come from elsewhere: from a cell, from another person. When a panel
 * opens or the window gets another size, the view keeps its scale and moves.
 */
export function useFitting(stage: RefObject<HTMLElement>, graph: Graph, tab: string): void {
  const { actions, live, scope } = useEditor();
  const { view } = actions;
  const count = graph.nodes.length;
  const worked = useRef(false);

  useEffect(() => {
    const editor = stage.current?.closest('.vgd-editor');
    const ended = new AbortController();
    for (const name of WORK) {
      const note = (): void => {
        worked.current = true;
      };
      editor?.addEventListener(name, note, { capture: true, passive: true, signal: ended.signal });
    }
    return () => {
      ended.abort();
    };
  }, [stage]);

  useEffect(() => {
    const editor = stage.current?.closest('.vgd-editor');
    if (count === 0 || !tab || !editor || editor.contains(focusedElement())) return;
    const frame = requestAnimationFrame(() => {
      view.open(tab);
    });
    return () => {
      cancelAnimationFrame(frame);
    };
  }, [count, tab, view, stage]);

  useEffect(() => {
    const element = stage.current;
    if (!tab || !element) return;
    let frame = 0;
    const later = (run: () => void): void => {
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(run);
    };
    let room = window.innerWidth;
    const observer = new ResizeObserver(() => {
      worked.current ||= window.innerWidth !== room || scope().ui.panel !== null;
      room = window.innerWidth;
      later(() => {
        view.open(tab, worked.current);
      });
    });
    observer.observe(element);
    let pictures = live.displays().length;
    const stop = live.subscribe(() => {
      const { length } = live.displays();
      if (length > pictures) {
        later(() => {
          view.open(tab);
        });
      }
      pictures = length;
    }, 'displays');
    return () => {
      stop();
      observer.disconnect();
      cancelAnimationFrame(frame);
    };
  }, [tab, view, live, stage, scope]);
}
