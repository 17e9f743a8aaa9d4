// The module os. Source of names and results: Node.js 24, documentation of "OS".

const os = {
  EOL: '\n',
  devNull: '/dev/null',
  get constants() {
    return { signals: ask('os', 'signals'), errno: ask('os', 'errno') };
  }
};
for (const name of ask('os names')) os[name] = () => ask('os', name);
globalThis.__parts.lacking(os, 'os', 'getPriority setPriority');
return { os };
