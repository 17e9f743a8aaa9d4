// Credentials that a package changes while it runs are stored by Python (../credential_updates.py).
'use strict';
const { ask } = require('../../../services/nodejs/scripts/border');

/** Call before any package loads, because each one gets a copy of these functions. */
function report(fromRuntime) {
  const nodes = fromRuntime('@node-red/runtime/lib/nodes');
  for (const name of ['addCredentials', 'deleteCredentials']) {
    const own = nodes[name];
    nodes[name] = (id, values) => {
      ask('credentials.renew', String(id), JSON.stringify(values ?? {}));
      return own(id, values);
    };
  }
}

/** Return a deployment's credentials by node id, with all renewals up to this moment. */
const current = deployed => JSON.parse(ask('credentials.current', JSON.stringify(deployed)));

module.exports = { current, report };
