// Connects `form.js` to the routes of `forms.py`. The run's ID is in the URL's fragment, so the
// page follows its run through a reload and a restart of the server.

const POLL_MS = 1000;
const { ticket } = document.body.dataset;
// a hub serves the page at `forms/SPACE/JOB`, and a server at `jobs/JOB/form`
const JOB = ticket ? location.pathname : location.pathname.replace(/\/form$/, '');

const isConnected = () => true;
const recall = () => location.hash.slice(1);
const remember = (_, run) => location.replace(`#${run}`);

/** A response that says why a request was refused. Other errors mean a lost connection. */
class Refusal extends Error {
  constructor({ message, problems = [] }) {
    super(message);
    this.errors = Object.fromEntries(problems.map(({ field, text }) => [field, text]));
  }
}

async function request(path, options = {}) {
  const headers = ticket
    ? { 'X-VGD-Ticket': ticket }
    : { 'X-XSRFToken': document.cookie.match(/\b_xsrf=([^;]*)/)?.[1] ?? '' };
  const response = await fetch(`${JOB}/${path}`, { ...options, headers });
  if (response.status === 401 && ticket) location.reload(); // for a new ticket
  if (response.status > 500) throw new Error(response.statusText);
  if (!response.ok) throw new Refusal(await response.json());
  return response;
}

const pause = () => new Promise(resolve => setTimeout(resolve, POLL_MS));

/** Repeats a GET request until the server answers. */
async function read(path, format = 'json') {
  try {
    const content = await (await request(path))[format]();
    byId('connection').textContent = '';
    return content;
  } catch (error) {
    if (error instanceof Refusal) throw error;
    showLostConnection();
    await pause();
    return read(path, format);
  }
}

function send(frame) {
  if (frame.submit) submit(frame.submit).catch(showError);
  if (frame.resume) follow(frame.resume).catch(showError);
  if (frame.download) download(frame.download).catch(showNotice);
}

async function submit(entries) {
  document.querySelector('iframe')?.remove();
  const response = await request('form', { method: 'POST', body: JSON.stringify({ entries }) });
  setToken((await response.json()).id);
  await follow(form.token);
}

async function follow(run) {
  const view = await read(`form/${encodeURIComponent(run)}`);
  if (view.has_report) {
    const srcdoc = await read(`report?${new URLSearchParams({ run, format: 'html' })}`, 'text');
    // the report may have its author's scripts, so it gets no origin
    const sandbox = 'allow-scripts allow-downloads allow-popups';
    byId('results').after(element('iframe', { title: 'Report', sandbox, srcdoc }));
  }
  if (view.state === 'failed') view.text += ` Reference: ${run}`;
  showStatus(view);
  if (view.state === 'running') setTimeout(send, POLL_MS, { resume: run });
}

async function download(file) {
  const content = await read(`report?${new URLSearchParams({ run: recall(), file })}`, 'blob');
  form.chunks = [content];
  receiveFormFrame({ downloaded: file.split('/').pop() });
}

function showError(error) {
  const lost = 'The connection was lost while the form was being sent. The job may have started.';
  const text = error instanceof Refusal ? error.message : lost;
  showStatus({ state: 'failed', text, errors: error.errors });
}

function showNotice({ message }) {
  byId('connection').textContent = message;
}

// a report can read this page's URL, so a login token must not stay in it
if (!ticket) history.replaceState(null, '', location.pathname + location.hash);
byId('form').onsubmit = submitForm;
followTheme();
try {
  const query = new URLSearchParams({ format: 'fields', run: recall() });
  receiveFormFrame({ form: { ...(await read(`form?${query}`)), introduction: '' } });
} catch (error) {
  showHeading({ title: 'No form', introduction: '' });
  showNotice(error);
}
