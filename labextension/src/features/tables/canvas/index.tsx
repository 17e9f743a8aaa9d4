/** Registers the column-aware form controls of table nodes, and the preview of their result. */

import { createContext, useContext, useLayoutEffect, useMemo, type JSX } from 'react';
import { useEditor } from '../../../canvas/context.js';
import { InPlaceOfData } from '../../../canvas/data/InTablePanel.js';
import type { CanvasFeature } from '../../../canvas/features.js';
import { FieldHintsContext, type Draft } from '../../../canvas/form/form.js';
import type { FormProviderProps, SaveScope } from '../../../canvas/slots.js';
import { isObject, textOf, type Entry } from '../../../model/entry.js';
import { builtinType } from '../../../model/palette.js';
import { formatOf, withMatchingFormat } from '../model/fileFormats.js';
import { filterOf } from '../model/ruleFormulas.js';
import { NO_PREVIEW } from '../model/tables.js';
import { watchedTab } from '../model/watched.js';
import { ColumnMenu } from './ColumnMenu.js';
import { OPEN_PAGE } from './commands.js';
import type { TableExtras } from './extras.js';
import { FilterInput } from './FilterInput.js';
import { initialFields } from './initialFields.js';
import { LoopFrames, LoopItems } from './loops/slots.js';
import { PlotInput } from './PlotInput.js';
import { PreviewPane } from './PreviewPane.js';
import { RemedyPane } from './RemedyPane.js';
import { valueActions } from './stepCommands.js';
import { TableInput } from './TableInput.js';
import { PreviewContext, usePreview, type PreviewState } from './usePreview.js';
import { StepMarks } from './watching/StepMarks.js';
import { WatchedPanel } from './watching/WatchedPanel.js';

const FILE_TYPES = ['read table', 'write table'];

const PreviewingContext = createContext<PreviewState | null>(null);

/** A preview lists the values of the columns that rules name, but not of those in a formula. */
function withRules(values: Draft): Draft {
  const filter = values['mode'] === 'expression' && filterOf(textOf(values['expression']));
  return filter ? { ...values, rules: filter.rules } : values;
}

/** Lets a preview use a token before the form is saved. */
function withCredentials({ values, secrets }: FormProviderProps): Draft {
  if (secrets.size === 0) return values;
  const own = isObject(values['credentials']) ? values['credentials'] : {};
  return { ...values, credentials: { ...own, ...Object.fromEntries(secrets) } };
}

function PreviewProvider(props: FormProviderProps): JSX.Element {
  const { palette, ui } = useEditor();
  const isFilter = builtinType(palette, props.entry.type) === 'filter rows';
  const values = withCredentials(props);
  const previewing = usePreview(props.entry, isFilter ? withRules(values) : values);
  const preview = previewing?.preview ?? NO_PREVIEW;
  // a stale preview may be of another file or second table
  const detected = previewing?.isStale ? undefined : preview.decision?.fields;
  const hasFile = FILE_TYPES.includes(builtinType(palette, props.entry.type));
  // without a table there is no preview, but the file's name tells which fields apply
  const format = hasFile ? (preview.guesses['format'] ?? formatOf(textOf(values['path']))) : '';
  const hints = useMemo(
    () => (format ? { ...preview, guesses: { ...preview.guesses, format } } : preview),
    [preview, format]
  );
  const { onDetected } = props;
  useLayoutEffect(() => {
    onDetected(detected ?? {});
  }, [detected, onDetected]);
  return (
    <PreviewingContext.Provider value={previewing}>
      <PreviewContext.Provider value={preview}>
        <FieldHintsContext.Provider value={hints}>{props.children}</FieldHintsContext.Provider>
      </PreviewContext.Provider>
      {previewing && ui.tablePanel ? (
        <InPlaceOfData>
          <PreviewPane {...previewing} />
        </InPlaceOfData>
      ) : null}
    </PreviewingContext.Provider>
  );
}

/** A form has a grid of its own only where the host has no panel for it. */
function Preview(): JSX.Element | null {
  const { ui } = useEditor();
  const previewing = useContext(PreviewingContext);
  return previewing && !ui.tablePanel ? <PreviewPane {...previewing} /> : null;
}

function offerRename(scope: SaveScope, before: Entry): void {
  if (!scope.palette.get(before.type)?.previews) return;
  void scope.host.extras().then(extras => {
    (extras as Partial<TableExtras>).offerRename?.(scope, before);
  });
}

const feature: CanvasFeature = {
  commands: [{ before: 'list-commands', items: [OPEN_PAGE] }],
  buttons: [{ after: 'record', items: [{ id: 'open-page' }] }],
  controls: { table: TableInput },
  viewers: [{ appliesTo: entries => watchedTab(entries) !== undefined, View: WatchedPanel }],
  slots: {
    stageLayers: [LoopFrames],
    bars: [LoopItems],
    nodeFooters: [StepMarks],
    columnTools: [ColumnMenu],
    valueActions: [valueActions],
    failureTools: [RemedyPane],
    initialFields: [initialFields],
    formRules: [{ type: 'write table', complete: withMatchingFormat }],
    afterSave: [offerRename],
    formProviders: [PreviewProvider],
    formAdapters: [
      { type: 'filter rows', Adapter: FilterInput },
      { type: 'plot', Adapter: PlotInput }
    ],
    formFooters: [Preview]
  }
};

export default feature;
