// Bundles the notebook widget: a small loader, the canvas that it requests from the kernel (one ES
// module with React and Yjs, and one style sheet), and two bundles that the canvas loads later:
// `panels.js` and `extras.js`.
import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as esbuild from 'esbuild';

const SOURCE = 'labextension/src';
const STATIC = 'vgd_kernel/notebook/static';

/** The loader is in every widget's state; the other bundles are sent once per page. */
const LIMITS_BYTES = [
  [['loader.js'], 3_000],
  [['widget.js', 'widget.css'], 330_000],
  [['panels.js'], 150_000],
  [['extras.js'], 300_000]
];

/** Names of the modules in `panels.js`. They export only components, which no first view shows. */
const DEFERRED =
  /^(?!PalettePanel|DataPanel|MenuPanel)\w+(Panel|Pane|Dialog|Input|Fields)\.tsx$|^(NodeForm|FormStack|NotebookParameters|SendMessage|Comparison|ChangesComparison|OriginalForm|ColumnMenu|Fields|rows|ValueTree|EditorPage|GroupTools|Minimap)\.tsx$/;

const sources = await readdir(SOURCE, { recursive: true });

/** The components of each deferred module, by its path. A module with other exports is not one. */
const deferredModules = new Map();
for (const path of sources.filter(each => /\b(canvas|widget)\b/.test(each))) {
  if (!DEFERRED.test(basename(path))) continue;
  const text = await readFile(resolve(SOURCE, path), 'utf-8');
  const exports = [...text.matchAll(/^export (?!type |interface )(.*)/gm)];
  const names = exports.map(([, rest]) => /^function ([A-Z]\w+)/.exec(rest)?.[1]);
  if (names.every(Boolean)) deferredModules.set(resolve(SOURCE, path), names);
}

/** Builds the entry point `panels`, and replaces all other imports of its modules by stand-ins. */
const deferPanels = {
  name: 'defer-panels',
  setup(build) {
    const module = lines => ({ contents: lines.join('\n'), resolveDir: resolve(SOURCE) });
    build.onResolve({ filter: /^panels$/ }, ({ path }) => ({ path, namespace: 'panels' }));
    build.onResolve({ filter: /^\..*\.js$/ }, ({ path, resolveDir }) => {
      const file = resolve(resolveDir, path.replace(/js$/, 'tsx'));
      return deferredModules.has(file) ? { path: file, namespace: 'deferred' } : null;
    });
    build.onLoad({ filter: /./, namespace: 'panels' }, () =>
      module(
        [...deferredModules].map(
          ([path, names]) => `export { ${names.join()} } from ${JSON.stringify(path)};`
        )
      )
    );
    build.onLoad({ filter: /./, namespace: 'deferred' }, ({ path }) =>
      module([
        "import { deferred } from './widget/panels.js';",
        ...deferredModules.get(path).map(name => `export const ${name} = deferred('${name}');`)
      ])
    );
  }
};

/**
 * Silences Yjs's warning about being loaded twice, as it is in JupyterLab. The warning is about
 * types that pass between the two copies, and the widget's types never do.
 */
const ownYjs = {
  name: 'own-yjs',
  setup(build) {
    build.onLoad({ filter: /yjs[\\/]dist[\\/]yjs\.mjs$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf-8')).replace("'__ $YJS$ __'", 'Symbol()'),
      loader: 'js'
    }));
  }
};

/** Stubs out d3-color (4 kB), because the canvas only animates numbers. */
const noColours = {
  name: 'no-colours',
  setup(build) {
    build.onLoad({ filter: /node_modules[\\/]d3-color[\\/]/ }, () => ({
      contents: `export function color() { return null; }
        export { color as rgb, color as hsl, color as lab, color as hcl, color as cubehelix };`,
      loader: 'js'
    }));
  }
};

/** Lets tree shaking remove unused parts of React Flow, such as its minimap and background. */
const usedParts = {
  name: 'used-parts',
  setup(build) {
    build.onLoad({ filter: /@xyflow[\\/]react[\\/]dist[\\/]index\.js$/ }, async ({ path }) => {
      const code = await readFile(path, 'utf-8');
      const wrappers = [...code.matchAll(/\b(?:memo|forwardRef) as (\w+)/g)].map(([, id]) => id);
      const contents = code
        .replaceAll(/[\w$]+\.displayName=`\w+`/g, '0')
        .replaceAll(new RegExp(`=(${wrappers.join('|')})\\(`, 'g'), '=/* @__PURE__ */$1(');
      return { contents, loader: 'js' };
    });
  }
};

/** Replaces React Flow's messages for developers, which it prints only in development, by codes. */
const errorCodes = {
  name: 'error-codes',
  setup(build) {
    build.onLoad({ filter: /@xyflow[\\/]system[\\/]dist[\\/]index\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf-8')).replaceAll(
        /^\s+(error\d+): \(.*,$/gm,
        "$1: () => 'React Flow $1',"
      ),
      loader: 'js'
    }));
  }
};

/** Leaves out the schema library of lib0 (2 kB), which Yjs never calls. */
const noSchemas = {
  name: 'no-schemas',
  setup(build) {
    build.onLoad({ filter: /node_modules[\\/]lib0[\\/]dom\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf-8')).replaceAll(
        /^(import \* as \$ from '\.\/schema\.js'|export const \$\w+ = \$\.\$custom\(.*)$/gm,
        ''
      ),
      loader: 'js'
    }));
  }
};

/** Each `features/NAME/widget/BUNDLE.tsx` is a separate bundle. */
const featureBundles = sources.flatMap(path => {
  const [, name] = /^features[\\/][^\\/]+[\\/]widget[\\/]([^\\/]+)\.tsx$/.exec(path) ?? [];
  return name ? [[name, `${SOURCE}/${path}`]] : [];
});

const development = process.argv.includes('--dev');
const options = {
  bundle: true,
  format: 'esm',
  target: 'es2022',
  outdir: STATIC,
  minify: !development,
  jsx: 'automatic',
  plugins: [ownYjs, noColours, usedParts, noSchemas, ...(development ? [] : [errorCodes])],
  legalComments: 'linked',
  define: { 'process.env.NODE_ENV': development ? '"development"' : '"production"' }
};
await esbuild.build({
  ...options,
  entryPoints: {
    loader: `${SOURCE}/widget/loader.ts`,
    extras: `${SOURCE}/extras/index.ts`,
    ...Object.fromEntries(featureBundles)
  }
});
// The code that the first view shares with the panels becomes the chunk `widget.js`.
await esbuild.build({
  ...options,
  entryPoints: { first: `${SOURCE}/widget/index.tsx`, panels: 'panels' },
  splitting: true,
  chunkNames: 'widget',
  legalComments: 'eof',
  plugins: [deferPanels, ...options.plugins]
});
// The rest of the first view joins it, so that the loader requests one module.
await esbuild.build({
  ...options,
  stdin: {
    contents: `export * from './widget.js'; export * from './first.js';
      export { default } from './first.js';`,
    resolveDir: STATIC
  },
  outdir: undefined,
  outfile: `${STATIC}/widget.js`,
  allowOverwrite: true
});
await rm(`${STATIC}/first.js`);
await rename(`${STATIC}/first.css`, `${STATIC}/widget.css`);

for (const [names, limit] of LIMITS_BYTES) {
  let size = 0;
  for (const name of names) size += gzipSync(await readFile(`${STATIC}/${name}`)).length;
  console.log(`${names.join(' + ')}: ${(size / 1000).toFixed(1)} kB gzipped`);
  if (!development && size > limit) {
    throw new Error(`${names.join(' + ')} is ${size} bytes gzipped; expected at most ${limit}.`);
  }
}
