import { defineConfig } from 'vitest/config';

/** The model works without a page, which takes longer to make than these tests. */
const model = {
  name: 'model',
  include: ['{,features/*/}model/**/*.test.{ts,mjs}'],
  environment: 'node',
  isolate: false // one process for many files
};
/** These leave something behind: drafts of a closed page, an installed feature, or a chat page. */
const ISOLATED = ['canvas/{drafts,features}.test.tsx', 'lab/stored.test.ts'];
const page = {
  name: 'page',
  include: ['{,features/*/}{canvas,extras,lab,widget}/**/*.test.{ts,tsx}'],
  environment: 'jsdom',
  setupFiles: ['./setup.ts'],
  exclude: ISOLATED,
  isolate: false // one page for the files of a process: to make one takes longer than most files
};
const alone = {
  ...page,
  name: 'alone',
  include: ISOLATED,
  exclude: [],
  isolate: true
};

export default defineConfig({
  test: {
    projects: [model, page, alone].map(test => ({ extends: true, test })),
    css: false,
    // for what hangs; a busy machine is no failure
    testTimeout: 180_000,
    hookTimeout: 180_000,
    teardownTimeout: 60_000,
    expect: { poll: { timeout: 60_000 } }
  }
});
