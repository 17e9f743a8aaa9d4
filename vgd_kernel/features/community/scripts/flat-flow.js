// Node-RED runs a flow whose subflows Python has expanded (../flat_flow.py). This gives its nodes
// what the flat flow lacks: the document, environment values, and the flows around an instance.
'use strict';
const { inspect } = require('node:util');
const { ask } = require('../../../services/nodejs/scripts/border');
const { nodeOf } = require('./wires');

const environment = new Map();
let document = [];
let tabs = new Map();

function install(fromRuntime) {
  const { util } = fromRuntime('@node-red/util');
  const nodes = fromRuntime('@node-red/runtime/lib/nodes');
  const context = fromRuntime('@node-red/runtime/lib/nodes/context');
  const { prototype } = fromRuntime('@node-red/runtime/lib/flows/Flow').Flow;
  const { getSetting, getGroupNode } = prototype;
  const { getFlowContext } = context;
  const { register } = nodes.linkcallTargets;

  function setting(...place) {
    const key = place.join('\n');
    if (!environment.has(key)) environment.set(key, ask('env', ...place));
    const value = environment.get(key);
    return typeof value === 'object' ? util.cloneMessage({ value }).value : value;
  }

  Object.assign(prototype, {
    getSetting(name) {
      const isOwn = this.TYPE !== 'flow' || typeof name !== 'string'; // Node-RED throws for that
      return isOwn ? getSetting.call(this, name) : setting(this.id, '', name);
    },
    getGroupNode(id) {
      if (this.TYPE !== 'flow') return getGroupNode.call(this, id);
      const read = name =>
        typeof name === 'string' ? setting(this.id, id, name) : this.getSetting(name);
      return { id, getSetting: read };
    }
  });
  context.getFlowContext = (id, parent) => getFlowContext(id, tabs.get(id)?.parent ?? parent);
  nodes.eachNode = call => document.forEach(entry => call(entry));
  nodes.linkcallTargets.register = function ({ id, type, name, _flow }) {
    const instance = { TYPE: 'subflow', flow: _flow.flow, subflowDef: {} };
    return register.call(this, {
      id,
      type,
      name,
      _flow: tabs.get(_flow.id)?.parent ? instance : _flow
    });
  };
}

/** Return a tab's groups by ID. Those in a subflow instance have its ID as a prefix. */
function groupsOf({ id: tab, parent }) {
  const expanded = id => (id && parent ? `${tab}-${id}` : id);
  const groups = document.filter(({ type }) => type === 'group');
  return Object.fromEntries(
    groups.map(({ id, g }) => [expanded(id), { id: expanded(id), g: expanded(g) }])
  );
}

/**
 * Return the catch or status nodes that hear a node, each with its message. `handle` is Node-RED's
 * method for one flow. A report that a subflow does not handle is passed to its instance.
 */
function listeners(node, kind, handle) {
  const heard = [];
  const collecting = listener =>
    Object.create(listener, { receive: { value: msg => heard.push([listener, msg]) } });
  const isGlobal = node._flow?.id === 'global';
  for (let reporter of isGlobal ? Object.values(node.users ?? {}) : [node])
    while (tabs.has(reporter?._flow?.id)) {
      const { id, [kind]: own } = reporter._flow;
      const tab = tabs.get(id);
      const groups = own.length && (tab.groups ??= groupsOf(tab));
      if (own.length && handle({ id, groups, [kind]: own.map(collecting) }, reporter)) break;
      if (kind === 'statusNodes' && nodeOf(`${id}:status`)) break;
      reporter = tab.parent && nodeOf(id);
    }
  return heard;
}

/** The input handler of a subflow's status output. Source: Node-RED, `flows/Subflow.js`. */
function setInstanceStatus({ payload, status }) {
  const isObject = Object.prototype.toString.call(payload) === '[object Object]';
  const names = isObject ? Object.keys(payload) : [];
  if (typeof payload === 'string') status = { text: payload };
  else if (isObject && (!names.length || names.some(name => /^(text|fill|shape)$/.test(name))))
    status = payload;
  else if (payload !== undefined)
    status = { text: inspect(payload).replace(/(?<=^.{32}).+/s, '...') };
  if (status !== undefined) nodeOf(this.z)?.status(status);
}

function update(entries, whole) {
  environment.clear();
  document = whole;
  tabs = new Map(entries.filter(({ type }) => type === 'tab').map(tab => [tab.id, { ...tab }]));
}

module.exports = { install, listeners, setInstanceStatus, update };
