// Runs first in the frame of an original form, and stands in for Node-RED's server.
//
// The frame has no origin, no storage and no network. `window.vgd` is what the canvas sent: `page`
// (see forms.py), `entries`, `edit` (the id to open), `stubs` (config types that are ours), `dark`.
// Over `vgd.port` go {request} (answered by {response}), {ready}, {failed} and {closed: entries}.
'use strict';
(() => {
  const { page, entries, edit, stubs, dark, port } = window.vgd;

  /** The placeholder for a stored secret, whose value is never sent to a page. */
  const HIDDEN = '••••••••';

  const items = new Map([['editor-language', 'en-US']]);
  const storage = {
    getItem: key => items.get(key) ?? null,
    setItem: (key, value) => void items.set(key, String(value)),
    removeItem: key => void items.delete(key)
  };
  for (const name of ['localStorage', 'sessionStorage']) {
    Object.defineProperty(window, name, { value: storage });
  }
  history.replaceState = history.pushState = () => {};

  // -- requests ------------------------------------------------------------------------------

  const SETTINGS = {
    version: 'NODE_RED_VERSION', // replaced by forms.py
    httpNodeRoot: '/',
    context: { default: 'memory', stores: ['memory'] },
    codeEditor: { lib: 'ace', options: {} },
    markdownEditor: { mermaid: { enabled: false } },
    libraries: [],
    telemetryEnabled: false,
    externalModules: { palette: { allowInstall: false } },
    editorTheme: { tours: false, languages: ['en-US'], projects: { enabled: false } }
  };

  const setsOf = isPlugin => page.sets.filter(set => set.isPlugin === isPlugin);

  function listOf(isPlugin, accept) {
    const mark = isPlugin ? 'plugin' : 'module';
    if (accept.includes('html')) {
      return setsOf(isPlugin)
        .map(set => `<!-- --- [red-${mark}:${set.id}] --- -->\n${set.html}`)
        .join('\n');
    }
    const own = isPlugin ? [] : [{ id: 'node-red/own', module: 'node-red' }];
    return [...setsOf(isPlugin), ...own].map(({ id, module }) => ({
      id, module, name: id.slice(module.length + 1), enabled: true, types: [], plugins: []
    })); // prettier-ignore
  }

  function credentialsOf(id) {
    const entry = entries.find(each => each.id === id);
    const known = RED.nodes.getType(entry?.type)?.credentials ?? {};
    const set = name => entry.vgd?.secrets?.includes(name) ?? false;
    return Object.fromEntries(
      Object.entries(known).map(([name, { type }]) =>
        type === 'password' ? [`has_${name}`, set(name)] : [name, set(name) ? HIDDEN : '']
      )
    );
  }

  /** Answer the editor's requests to its own server. Returns undefined for other paths. */
  function ownAnswer(path, accept) {
    const [first, second, third] = path.split('/');
    if (first === 'locales') return page.messages[second] ?? {};
    if (first === 'credentials') return credentialsOf(third);
    if (path === 'settings') return SETTINGS;
    if (path === 'settings/user') return { editor: { view: { 'view-show-tips': false } } };
    if (path === 'nodes' || path === 'plugins') return listOf(path === 'plugins', accept);
    if (path === 'nodes/messages' || path === 'plugins/messages') {
      return Object.fromEntries(page.sets.map(({ id }) => [id, page.messages[id]]));
    }
    if (path === 'flows') return { rev: '1', flows: structuredClone(entries) };
    return ['theme', 'icons'].includes(path) ? {} : undefined;
  }

  const waiting = new Map();
  let count = 0;
  port.onmessage = ({ data }) => {
    waiting.get(data.id)?.(data.response);
    waiting.delete(data.id);
  };

  const isRelative = url => !/^([a-z][\w+.-]*:|\/\/|#|$)/i.test(url);

  async function request(url, { method = 'GET', headers, body } = {}) {
    if (!isRelative(url)) throw new TypeError(`An original form cannot reach ${url}.`);
    const path = url.replace(/^\.?\//, '');
    const sent = new Headers(headers);
    const own = ownAnswer(path.split('?')[0], sent.get('Accept') ?? '');
    if (own !== undefined) return typeof own === 'string' ? new Response(own) : Response.json(own);
    const text = typeof body === 'string' ? body : '';
    const response = await new Promise(resolve => {
      waiting.set((count += 1), resolve);
      const type = sent.get('Content-Type') ?? '';
      port.postMessage({ id: count, request: { method, path, type, body: text } });
    });
    const bytes = Uint8Array.from(atob(response.body), letter => letter.codePointAt(0));
    const init = { status: response.status, headers: { 'Content-Type': response.type } };
    return new Response(bytes.length > 0 ? bytes : null, init);
  }

  window.fetch = (url, init) => request(String(url), init);

  function transport({ url, type, data }) {
    return {
      send(headers, complete) {
        request(url, { method: type, headers, body: data }).then(
          async response => {
            const kind = `Content-Type: ${response.headers.get('Content-Type')}\r\n`;
            complete(response.status, response.statusText, { text: await response.text() }, kind);
          },
          () => complete(0, 'error')
        );
      },
      abort() {}
    };
  }

  // -- scripts, styles and pictures that name a file -----------------------------------------

  const addresses = new Map();

  function addressOf(url) {
    if (!addresses.has(url)) {
      const address = request(url).then(async file => URL.createObjectURL(await file.blob()));
      addresses.set(url, address);
    }
    return addresses.get(url);
  }

  const source = Object.getOwnPropertyDescriptor(HTMLScriptElement.prototype, 'src');
  Object.defineProperty(HTMLScriptElement.prototype, 'src', {
    get: source.get,
    set(url) {
      if (isRelative(url)) void addressOf(url).then(address => source.set.call(this, address));
      else source.set.call(this, url);
    }
  });

  function loadFilesOf(element) {
    const name = element.localName === 'link' ? 'href' : 'src';
    const url = element.matches('img, link') ? (element.getAttribute(name) ?? '') : '';
    if (isRelative(url)) void addressOf(url).then(address => element.setAttribute(name, address));
    const picture = /url\(["']?([^"')]+)/.exec(element.getAttribute('style') ?? '')?.[1] ?? '';
    if (
      isRelative(picture) &&
      element.closest('#red-ui-editor-stack, body > :not(#red-ui-editor)')
    ) {
      void addressOf(picture).then(address => {
        element.setAttribute('style', element.getAttribute('style').replaceAll(picture, address));
      });
    }
  }

  new MutationObserver(changes => {
    for (const { type, target, addedNodes } of changes) {
      if (type === 'attributes') loadFilesOf(target);
      for (const added of addedNodes) {
        if (!(added instanceof Element)) continue;
        [added, ...added.querySelectorAll('img, link, [style*="url("]')].forEach(loadFilesOf);
      }
    }
  }).observe(document, { subtree: true, childList: true, attributeFilter: ['src', 'style'] });

  // -- the form ------------------------------------------------------------------------------

  /** Config types of VisualGridDev itself can be chosen here; they are edited on the canvas. */
  function registerStubs() {
    RED._loadingModule = 'node-red/own';
    for (const type of stubs) {
      RED.nodes.registerType(type, {
        category: 'config',
        defaults: { name: { value: '' } },
        label() {
          return this.name || `${type} ${this.id}`;
        }
      });
      const form = $('<script type="text/html">').attr('data-template-name', type);
      form.text('<p>This config node is edited in its form on the canvas.</p>').appendTo('body');
    }
    delete RED._loadingModule;
  }

  /** The edited node and all config nodes as JSON, by id. */
  function exported() {
    const nodes = [RED.nodes.node(edit)];
    RED.nodes.eachConfig(node => void nodes.push(node));
    const own = nodes.filter(node => node && !stubs.includes(node.type));
    return new Map(own.map(node => [node.id, JSON.stringify(RED.nodes.convertNode(node))]));
  }

  function open() {
    const node = RED.nodes.node(edit);
    if (!node || node.type === 'unknown') {
      port.postMessage({ failed: 'the package’s page did not register this node type' });
      return;
    }
    const before = exported();
    RED.events.on('editor:open', () => port.postMessage({ ready: true }));
    const confirmed = new Set(); // a package may change a node just by opening its form
    RED.events.on('editor:save', ({ id }) => confirmed.add(id));
    RED.events.on('editor:close', () => {
      const changed = [...exported()].filter(
        ([id, text]) => !before.has(id) || (confirmed.has(id) && before.get(id) !== text)
      );
      const closed = changed.map(([, text]) => JSON.parse(text));
      for (const { credentials = {} } of closed) {
        for (const [name, value] of Object.entries(credentials)) {
          if (value === HIDDEN || value === '__PWRD__') delete credentials[name];
        }
      }
      port.postMessage({ closed });
    });
    if (node._def.category === 'config') RED.editor.editConfig('', node.type, node.id);
    else RED.editor.edit(node);
  }

  window.vgd.start = () => {
    items.set('view-dark-theme', dark ? 'dark' : 'light');
    $.ajaxTransport('+*', transport);
    ace.config.set('basePath', 'vendor/ace');
    ace.config.setDefaultValue('session', 'useWorker', false);
    RED.comms.connect = RED.sidebar.info.outliner.select = () => {};
    RED.utils.getNodeIcon = () => 'data:,'; // of the hidden palette and workspace
    const { registerType, setNodeList, import: importNodes } = RED.nodes;
    let sets = [];
    // A server would list the types of each set. Here they are collected on registration.
    RED.nodes.setNodeList = list => setNodeList((sets = list));
    RED.nodes.registerType = (type, definition) => {
      const set = sets.find(({ id }) => id === RED._loadingModule);
      if (set) {
        set.types.push(type);
        setNodeList(sets);
      }
      registerType(type, definition);
    };
    RED.nodes.import = (...all) => {
      RED.nodes.import = importNodes;
      registerStubs();
      setTimeout(open);
      return importNodes(...all);
    };
    RED.init({ apiRootUrl: '' });
  };
})();
