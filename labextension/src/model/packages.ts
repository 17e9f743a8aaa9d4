/**
 * Maps well-known Node-RED node types to their npm packages, for messages about missing types.
 * Mirrors `vgd_kernel/model/catalog/npm_packages.py`.
 */

import type { Entry } from './entry.js';
import type { Palette } from './palette.js';

const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  '@flowfuse/node-red-dashboard': [
    'ui-base', 'ui-page', 'ui-group', 'ui-theme', 'ui-button', 'ui-chart', 'ui-control',
    'ui-dropdown', 'ui-event', 'ui-file-input', 'ui-form', 'ui-gauge', 'ui-markdown',
    'ui-notification', 'ui-radio-group', 'ui-slider', 'ui-spacer', 'ui-switch', 'ui-table',
    'ui-template', 'ui-text', 'ui-text-input', 'ui-number-input', 'ui-button-group', 'ui-link',
    'ui-audio', 'ui-progress'
  ],
  'node-red-dashboard': [
    'ui_base', 'ui_tab', 'ui_group', 'ui_link', 'ui_spacer', 'ui_audio', 'ui_button', 'ui_chart',
    'ui_colour_picker', 'ui_date_picker', 'ui_dropdown', 'ui_form', 'ui_gauge', 'ui_numeric',
    'ui_slider', 'ui_switch', 'ui_template', 'ui_text', 'ui_text_input', 'ui_toast', 'ui_ui_control'
  ],
  'node-red-contrib-home-assistant-websocket': [
    'server', 'ha-entity-config', 'ha-device-config', 'server-state-changed', 'server-events',
    'api-call-service', 'api-current-state', 'api-get-history', 'api-render-template', 'api-select',
    'ha-api', 'ha-button', 'ha-entity', 'ha-fire-event', 'ha-get-entities', 'ha-sensor',
    'ha-binary-sensor', 'ha-switch', 'ha-tag', 'ha-time', 'ha-wait-until', 'ha-webhook', 'ha-zone',
    'poll-state', 'trigger-state', 'ha-device', 'ha-events-calendar', 'ha-sentence', 'ha-number',
    'ha-select', 'ha-text', 'ha-time-entity', 'ha-update-config'
  ],
  'node-red-contrib-modbus': [
    'modbus-client', 'modbus-flex-connector', 'modbus-flex-getter', 'modbus-flex-write',
    'modbus-getter', 'modbus-io-config', 'modbus-queue-info', 'modbus-read', 'modbus-response',
    'modbus-server', 'modbus-write'
  ],
  'node-red-contrib-opcua': [
    'OpcUa-Browser', 'OpcUa-Client', 'OpcUa-Endpoint', 'OpcUa-Event', 'OpcUa-Item', 'OpcUa-Method',
    'OpcUa-Server'
  ],
  'node-red-contrib-s7': ['s7 endpoint', 's7 in', 's7 out', 's7 control'],
  'node-red-contrib-influxdb': ['influxdb', 'influxdb in', 'influxdb out', 'influxdb batch'],
  'node-red-node-mysql': ['MySQLdatabase', 'mysql'],
  'node-red-node-sqlite': ['sqlitedb', 'sqlite'],
  'node-red-contrib-postgresql': ['postgreSQLConfig', 'postgresql'],
  'node-red-contrib-mssql-plus': ['MSSQL-CN', 'MSSQL'],
  'node-red-contrib-mongodb4': ['mongodb4-client', 'mongodb4'],
  'node-red-contrib-redis': [
    'redis-config', 'redis-command', 'redis-in', 'redis-out', 'redis-lua-script', 'redis-instance'
  ],
  'node-red-node-email': ['e-mail', 'e-mail in', 'e-mail mta'],
  'node-red-node-feedparser': ['feedparse'],
  'node-red-node-twitter': ['twitter-credentials', 'twitter in', 'twitter out'],
  'node-red-contrib-telegrambot': [
    'telegram bot', 'telegram receiver', 'telegram command', 'telegram event', 'telegram sender',
    'telegram reply', 'telegram control'
  ],
  'node-red-node-serialport': [
    'serial-port', 'serial in', 'serial out', 'serial request', 'serial control'
  ],
  'node-red-node-pi-gpio': ['rpi-gpio in', 'rpi-gpio out', 'rpi-mouse', 'rpi-keyboard'],
  'node-red-node-ping': ['ping'],
  'node-red-node-random': ['random'],
  'node-red-node-smooth': ['smooth'],
  'node-red-node-base64': ['base64'],
  'node-red-node-data-generator': ['data-generator'],
  'node-red-node-geohash': ['geohash'],
  'node-red-node-msgpack': ['msgpack'],
  'node-red-node-tail': ['tail'],
  'node-red-node-suncalc': ['sunrise'],
  'node-red-contrib-cron-plus': ['cronplus'],
  'node-red-contrib-bigtimer': ['bigtimer'],
  'node-red-contrib-moment': ['moment', 'humanizer'],
  'node-red-contrib-loop': ['loop'],
  'node-red-contrib-loop-processing': ['counter-loop', 'array-loop', 'while-loop'],
  'node-red-contrib-boolean-logic-ultimate': [
    'BooleanLogicUltimate', 'InvertUltimate', 'FilterUltimate', 'SumUltimate'
  ],
  'node-red-contrib-stoptimer': ['stoptimer'],
  'node-red-contrib-buffer-parser': ['buffer-parser', 'buffer-maker'],
  'node-red-contrib-web-worldmap': ['worldmap', 'worldmap in', 'worldmap-tracks', 'worldmap-hull'],
  'node-red-contrib-alexa-home-skill': ['alexa-home', 'alexa-home-conf', 'alexa-home-resp'],
  'node-red-contrib-zigbee2mqtt': [
    'zigbee2mqtt-server', 'zigbee2mqtt-in', 'zigbee2mqtt-out', 'zigbee2mqtt-get',
    'zigbee2mqtt-bridge'
  ],
  'node-red-contrib-shelly': [
    'shelly-gen1', 'shelly-gen1-server', 'shelly-gen2', 'shelly-gen2-server'
  ],
  'node-red-contrib-knx-ultimate': ['knxUltimate', 'knxUltimate-config'],
  'node-red-contrib-ui-led': ['ui_led'],
  'node-red-contrib-image-output': ['image'],
  'node-red-contrib-http-request': ['www-request'],
  'node-red-contrib-aedes': ['aedes broker'],
  'node-red-contrib-kafka-manager': ['Kafka Broker', 'Kafka Producer', 'Kafka Consumer'],
  'node-red-node-aws': ['amazon config', 'amazon s3', 'amazon s3 in', 'amazon s3 out'],
  'node-red-node-openweathermap': ['openweathermap', 'openweathermap in'],
  'node-red-contrib-credentials': ['credentials'],
  'node-red-contrib-crypto-js': ['encrypt', 'decrypt', 'hmac', 'digest', 'encode', 'decode'],
  'node-red-contrib-oauth2': ['oauth2'],
  'node-red-contrib-uuid': ['uuid'],
  'node-red-node-ui-table': ['ui_table'],
  'node-red-contrib-string': ['string'],
  'node-red-contrib-counter': ['counter']
}; // prettier-ignore

const BY_TYPE = new Map(
  Object.entries(PACKAGES).flatMap(([name, types]) => types.map(type => [type, name] as const))
);

/** The package that is known to have a type; empty: not known. */
export function packageOf(type: string): string {
  return BY_TYPE.get(type) ?? '';
}

const STRUCTURE = new Set(['tab', 'group', 'subflow', 'junction']);

/** The types of entries that are not installed, with the package that has them ('': not known). */
export function missingTypes(entries: readonly Entry[], palette: Palette): Map<string, string> {
  const types = entries.map(({ type }) => type);
  const missing = types.filter(
    type => !palette.has(type) && !STRUCTURE.has(type) && !type.startsWith('subflow:')
  );
  return new Map(missing.map(type => [type, packageOf(type)]));
}
