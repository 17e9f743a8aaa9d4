// The Node.js sidecar handles a call one message at a time, and lets promises and ticks settle in
// between, as Node-RED does.

let stepsEnd = 0;
if (sidecar) {
  vgd.beginSteps = isSettled => {
    isStepping = true;
    stepsEnd = Date.now() + SLICE_MS;
    return isSettled ? __host.step() : '';
  };
  // Returns the effects of the call once it is over, else nothing.
  __host.step = () => {
    write();
    if (head >= waiting.length || (head > 0 && Date.now() > stepsEnd)) {
      isStepping = false;
      forget();
      return vgd.drain();
    }
    const { self, token, msg } = (running = waiting[head++]);
    sidecar.runAs(self.key);
    if (self.spec.limitMs) sidecar.within(self.spec.limitMs, () => vgd.run(self, token, msg));
    else vgd.run(self, token, msg);
    return '';
  };
  // Reports an uncaught error, which would otherwise crash Node.js. Returns whether there is a
  // node.
  __host.unheard = (error, key) => {
    const self = nodes.get(key) ?? [...nodes.values()].at(-1);
    if (self) report(self, 'e', null, failure(self, error), {});
    return self !== undefined;
  };
}
