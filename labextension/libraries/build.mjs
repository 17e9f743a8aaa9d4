// Bundles the libraries that run in V8 isolates (`vgd_kernel/services/javascript`), so that flows
// do not need Node.js. Each sibling file becomes a script, with the licenses of its packages.
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import * as esbuild from 'esbuild';

const SOURCES = 'labextension/libraries';
const BUNDLES = 'vgd_kernel/services/javascript/bundles';

/** Returns the name, version and license text of the package in a folder. */
async function licenceOf(folder) {
  const manifest = JSON.parse(await readFile(`${folder}/package.json`, 'utf-8'));
  const { name, version } = manifest;
  if (name === 'path-unified') return `${name} ${version}\n\n${manifest.license}; from Node.js`;
  const file = (await readdir(folder)).find(each => /^licen[cs]e/i.test(each));
  if (!file) throw new Error(`${folder} has no licence file; expected one to ship with its code.`);
  return `${name} ${version}\n\n${await readFile(`${folder}/${file}`, 'utf-8')}`;
}

await rm(BUNDLES, { recursive: true, force: true });
const entries = (await readdir(SOURCES)).filter(file => /^(?!build).*\.mjs$/.test(file));
const shims = {
  name: 'shims',
  setup(build) {
    build.onResolve({ filter: /^abort-controller$/ }, () => ({
      path: resolve('node_modules/abort-controller/dist/abort-controller.js') // not the browser's
    }));
    build.onResolve(
      { filter: /^(buffer|process|string_decoder|util|\.\/validators\.js)\/?$/ },
      ({ importer }) =>
        /node_modules.(assert|path-unified|readable-stream)/.test(importer)
          ? { path: resolve(`${SOURCES}/shims/provided.cjs`) }
          : undefined
    );
  }
};
const { metafile } = await esbuild.build({
  plugins: [shims],
  entryPoints: entries.map(file => `${SOURCES}/${file}`),
  bundle: true,
  format: 'iife',
  target: 'es2024',
  outdir: BUNDLES,
  minifyWhitespace: true,
  minifySyntax: true,
  define: {
    URL: '__parts.URL',
    process: '__parts.process',
    TextDecoder: '__parts.util.TextDecoder',
    TextEncoder: '__parts.util.TextEncoder'
  },
  metafile: true
});
await Promise.all(
  Object.entries(metafile.outputs).map(async ([path, { inputs }]) => {
    const folders = Object.keys(inputs).flatMap(
      input => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input) ?? []
    );
    const licences = await Promise.all([...new Set(folders)].map(licenceOf));
    await writeFile(`${BUNDLES}/${basename(path, '.js')}.LICENSES.txt`, licences.join('\n\n'));
  })
);
