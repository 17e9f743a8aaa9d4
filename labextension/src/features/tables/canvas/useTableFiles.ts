/** A hook that lists the table files in the kernel's folder. */

import { useEffect, useState } from 'react';
import { useEditor } from '../../../canvas/context.js';
import { typedText } from '../../../model/entry.js';

export function useTableFiles(): readonly string[] {
  const { host } = useEditor();
  const [files, setFiles] = useState<readonly string[]>([]);
  const canAsk = host.capabilities.files ?? host.capabilities.run;
  useEffect(() => {
    if (!canAsk) return;
    host.ask('table.files').then(
      paths => {
        if (Array.isArray(paths)) setFiles(paths.map(typedText));
      },
      () => undefined // the preview says why the kernel does not answer
    );
  }, [host, canAsk]);
  return files;
}
