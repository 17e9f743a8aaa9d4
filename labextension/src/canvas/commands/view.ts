/** Commands for the view (zoom, palette, minimap, grid), node search and the command list. */

import type { EditorCommand } from './command.js';

export const VIEW: readonly EditorCommand[] = [
  {
    id: 'list-commands',
    label: 'All commands…',
    group: 'View',
    icon: 'command',
    keys: ['Mod+Shift+P', 'F1'],
    run: ({ ui }) => {
      ui.set({ chooser: { kind: 'command' } });
    }
  },
  {
    id: 'palette',
    label: 'Nodes: show or hide the palette',
    button: { text: 'Nodes', essential: true },
    group: 'View',
    icon: 'palette',
    toggled: ({ ui }) => ui.paletteOpen,
    run: ({ ui }) => {
      ui.set({ paletteOpen: !ui.paletteOpen });
    }
  },
  {
    id: 'zoom-out',
    label: 'Zoom out',
    group: 'View',
    icon: 'minus',
    keys: ['Mod+-'],
    run: ({ actions }) => {
      actions.zoom(-1);
    }
  },
  {
    id: 'zoom-in',
    label: 'Zoom in',
    group: 'View',
    icon: 'plus',
    keys: ['Mod++', 'Mod+='],
    run: ({ actions }) => {
      actions.zoom(1);
    }
  },
  {
    id: 'fit',
    label: 'Fit to view',
    group: 'View',
    icon: 'fit',
    keys: ['Mod+0'],
    menus: ['pane'],
    run: ({ actions }) => {
      actions.view.fit();
    }
  },
  {
    id: 'fill-window',
    label: ({ ui }) => (ui.large ? 'Exit full window' : 'Full window'),
    group: 'View',
    icon: 'large',
    keys: ['F'],
    menus: ['pane'],
    offered: ({ host }) => host.keepKeys,
    toggled: ({ ui }) => ui.large,
    run: ({ ui }) => {
      ui.set({ large: !ui.large });
    }
  },
  {
    id: 'dock',
    label: ({ host }) =>
      host.docking?.isDocked ? 'Move back under the cell' : 'Dock beside the code',
    group: 'View',
    icon: 'dock',
    menus: ['pane'],
    offered: ({ host }) => host.docking !== undefined,
    toggled: ({ host }) => host.docking?.isDocked === true,
    run: ({ host }) => {
      host.docking?.toggle();
    }
  },
  {
    id: 'minimap',
    label: 'Minimap',
    group: 'View',
    icon: 'map',
    toggled: ({ ui }) => ui.minimap,
    run: ({ ui }) => {
      ui.set({ minimap: !ui.minimap });
    }
  },
  {
    id: 'snap',
    label: 'Snap to grid',
    group: 'View',
    icon: 'grid',
    menus: ['pane'],
    toggled: ({ ui }) => ui.snap,
    run: ({ ui }) => {
      ui.set({ snap: !ui.snap });
    }
  },
  {
    id: 'guides',
    label: 'Alignment guides',
    group: 'View',
    icon: 'align-centre',
    menus: ['pane'],
    toggled: ({ ui }) => ui.guides,
    run: ({ ui }) => {
      ui.set({ guides: !ui.guides });
    }
  },
  {
    id: 'search',
    label: 'Find a node',
    group: 'Select',
    icon: 'search',
    keys: ['Mod+F'],
    run: ({ ui }) => {
      ui.set({ chooser: { kind: 'find' } });
    }
  }
];
