/** Complete objects of the REST API; a test overrides the fields that matter to it. */

import type * as Rest from '../../labextension/src/generated/rest.js';

export const PARTITION: Rest.Partition = {
  name: 'main',
  replica: 0,
  state: 'running',
  reason: '',
  worker: null,
  running: 1,
  rate: 0,
  queued: 0
};

export const DEPLOYMENT: Rest.Deployment = {
  name: 'plant',
  revision: 1,
  running: 1,
  desired: 'running',
  state: 'running',
  reason: '',
  worker: null,
  labels: {},
  placement: {},
  owner: '',
  created: 0,
  updated: 0,
  problems: [],
  partitions: []
};

export const JOB_RUN: Rest.JobRun = {
  id: 'r',
  job: 'j',
  state: 'succeeded',
  attempt: 1,
  cause: '',
  scheduled: 0,
  started: null,
  finished: null,
  parameters: {},
  resumes: '',
  within: '',
  folder: '',
  output: '',
  files: [],
  results: {},
  error: '',
  progress: null
};

export const FIGURES: Rest.HistoryFigures = {
  days: 30,
  deployments: 0,
  deployments_per_day: 0,
  failed: 0,
  change_failure_rate: null,
  incidents: 0,
  mttr_s: null,
  availability: null,
  healthy: null
};

export const MACHINE: Rest.Mesh['machines'][number] = {
  id: 'worker/edge',
  name: 'edge',
  role: 'worker',
  state: 'alive',
  reason: '',
  since: 0,
  leads: false,
  gossip: '',
  address: '',
  version: '',
  labels: {},
  load: null,
  memory_bytes: null,
  is_own: false,
  parts: []
};
