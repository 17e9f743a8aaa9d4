/** Registers the column-aware form controls of table nodes, and the preview of their result. */

import { createContext, useContext, type JSX, type ReactNode } from 'react';
import type { CanvasFeature } from '../../../canvas/features.js';
import { FieldHintsContext } from '../../../canvas/form/form.js';
import type { FormProps, SaveScope } from '../../../canvas/slots.js';
import type { Entry } from '../../../model/entry.js';
import { NO_PREVIEW } from '../model/tables.js';
import { ColumnMenu } from './ColumnMenu.js';
import type { TableExtras } from './extras.js';
import { initialFields } from './initialFields.js';
import { PreviewPane } from './PreviewPane.js';
import { TableInput } from './TableInput.js';
import { PreviewContext, usePreview, type PreviewState } from './usePreview.js';

const PreviewingContext = createContext<PreviewState | null>(null);

function PreviewProvider(props: FormProps & { readonly children: ReactNode }): JSX.Element {
  const previewing = usePreview(props.entry, props.values);
  const preview = previewing?.preview ?? NO_PREVIEW;
  return (
    <PreviewingContext.Provider value={previewing}>
      <PreviewContext.Provider value={preview}>
        <FieldHintsContext.Provider value={preview}>{props.children}</FieldHintsContext.Provider>
      </PreviewContext.Provider>
    </PreviewingContext.Provider>
  );
}

function Preview({ node }: { readonly node: string }): JSX.Element | null {
  const previewing = useContext(PreviewingContext);
  return previewing && <PreviewPane {...previewing} node={node} />;
}

function offerRename(scope: SaveScope, before: Entry): void {
  if (!scope.palette.get(before.type)?.previews) return;
  void scope.host.extras().then(extras => {
    (extras as Partial<TableExtras>).offerRename?.(scope, before);
  });
}

const feature: CanvasFeature = {
  controls: { table: TableInput },
  slots: {
    columnTools: [ColumnMenu],
    initialFields: [initialFields],
    afterSave: [offerRename],
    formProviders: [PreviewProvider],
    formFooters: [Preview]
  }
};

export default feature;
