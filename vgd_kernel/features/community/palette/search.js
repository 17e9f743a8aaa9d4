// `node search.js NPM_FOLDER TEXT…`: what the registry's search has for each text, as JSON.
// `npm search` leaves the weekly downloads out, so its library is called with npm's configuration.
'use strict';
const path = require('node:path');

const [folder, ...texts] = process.argv.splice(2);

async function main() {
  const Npm = require(path.join(folder, 'lib', 'npm.js'));
  const search = require(path.join(folder, 'node_modules', 'libnpmsearch'));
  const npm = new Npm();
  await npm.load();
  const options = { ...npm.flatOptions, detailed: true, retry: { retries: 0 }, timeout: 10_000 };
  return await Promise.all(texts.map(text => search(text, { ...options, limit: 30 })));
}

main().then(
  answers => process.stdout.write(JSON.stringify(answers), () => process.exit(0)),
  error => process.stderr.write(`npm error code ${error.code}\n`, () => process.exit(1))
);
