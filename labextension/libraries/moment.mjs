// Exposes moment with its time zones and locales to `vgd_kernel/toolkit/js/libraries.py`. Calls are
// stateless: a moment is sent as `{moment: state}`, another value as `{value}`, undefined as `{}`.
import moment from 'moment-timezone';
import 'moment/min/locales.js';

moment.locale('en'); // loading a locale also selects it
moment.suppressDeprecationWarnings = true;

const stateOf = each => ({
  ms: each.isValid() ? each.valueOf() : null,
  zone: each.tz() ?? null,
  offset: each.isValid() && !each.isLocal() ? each.utcOffset() : null,
  locale: each.locale()
});

function revived({ moment: state, value }) {
  if (state === undefined) return value;
  const each = moment(state.ms ?? NaN).locale(state.locale);
  if (state.zone !== null) return each.tz(state.zone);
  return state.offset === null ? each : each.utcOffset(state.offset);
}

function packed(value) {
  if (value instanceof Date) return { moment: stateOf(moment.utc(value)) };
  if (moment.isMoment(value)) return { moment: stateOf(value) };
  return typeof value === 'number' && !Number.isFinite(value) ? { number: `${value}` } : { value };
}

/**
 * Calls a method of the first argument, or `moment` itself if `method` is null. Returns the result
 * (null if it is the receiver) and the receiver's new state.
 */
globalThis.libraries.moment = (nowMs, method, ...given) => {
  moment.now = () => nowMs;
  const values = given.map(revived);
  if (method === null) return [packed(moment(...values)), null];
  const [receiver, ...rest] = values;
  if (!moment.isMoment(receiver) || typeof receiver[method] !== 'function')
    throw new Error('T1006: Attempted to invoke a non-function');
  const result = receiver[method](...rest);
  return [result === receiver ? null : packed(result), stateOf(receiver)];
};
