// Bundles the notebook widget: a small loader, the canvas that it requests from the kernel (one ES
// module with React and Yjs, and one style sheet), and `extras.js`, which the canvas loads lazily.
import { readdir, readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import * as esbuild from 'esbuild';

/** The loader is in every widget's state; the other bundles are sent once per page. */
const LIMITS_BYTES = { 'loader.js': 3_000, 'widget.js': 320_000, 'extras.js': 300_000 };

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

/** Lets tree shaking remove unused parts of React Flow (minimap and background, 3 kB). */
const usedParts = {
  name: 'used-parts',
  setup(build) {
    build.onLoad(
      { filter: /@xyflow[\\/]react[\\/]dist[\\/]esm[\\/]index\.m?js$/ },
      async ({ path }) => ({
        contents: (await readFile(path, 'utf-8'))
          .replaceAll(/^\w+\.displayName = .*$/gm, '')
          .replaceAll(/= (memo|forwardRef|fixedForwardRef)\(/g, '= /* @__PURE__ */ $1('),
        loader: 'js'
      })
    );
  }
};

/** Replaces React Flow's messages for developers, which it prints only in development, by codes. */
const errorCodes = {
  name: 'error-codes',
  setup(build) {
    build.onLoad(
      { filter: /@xyflow[\\/]system[\\/]dist[\\/]esm[\\/]index\.m?js$/ },
      async ({ path }) => ({
        contents: (await readFile(path, 'utf-8')).replaceAll(
          /^ +(error\d+): \(.*,$/gm,
          "$1: () => 'React Flow $1',"
        ),
        loader: 'js'
      })
    );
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
const featureBundles = (await readdir('labextension/src/features', { recursive: true })).flatMap(
  path => {
    const [, name] = /^[^\\/]+[\\/]widget[\\/]([^\\/]+)\.tsx$/.exec(path) ?? [];
    return name ? [[name, `labextension/src/features/${path}`]] : [];
  }
);

const development = process.argv.includes('--dev');
await esbuild.build({
  entryPoints: {
    loader: 'labextension/src/widget/loader.ts',
    widget: 'labextension/src/widget/index.tsx',
    extras: 'labextension/src/extras/index.ts',
    ...Object.fromEntries(featureBundles)
  },
  bundle: true,
  format: 'esm',
  target: 'es2022',
  outdir: 'vgd_kernel/notebook/static',
  minify: !development,
  jsx: 'automatic',
  plugins: [ownYjs, noColours, usedParts, noSchemas, ...(development ? [] : [errorCodes])],
  legalComments: 'linked',
  define: { 'process.env.NODE_ENV': development ? '"development"' : '"production"' }
});
for (const [name, limit] of Object.entries(LIMITS_BYTES)) {
  const size = gzipSync(await readFile(`vgd_kernel/notebook/static/${name}`)).length;
  console.log(`${name}: ${(size / 1000).toFixed(1)} kB gzipped`);
  if (!development && size > limit) {
    throw new Error(`${name} is ${size} bytes gzipped; expected at most ${limit}.`);
  }
}
