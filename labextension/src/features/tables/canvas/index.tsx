/** Registers the column-aware form controls of table nodes, and the preview of their result. */

import { createContext, useContext, type JSX, type ReactNode } from 'react';
import type { CanvasFeature } from '../../../canvas/features.js';
import { FieldHintsContext } from '../../../canvas/form/form.js';
import type { FormProps } from '../../../canvas/slots.js';
import { NO_PREVIEW } from '../model/tables.js';
import { ColumnMenu } from './ColumnMenu.js';
import { initialFields } from './initialFields.js';
import { offerRename } from './offerRename.js';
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
