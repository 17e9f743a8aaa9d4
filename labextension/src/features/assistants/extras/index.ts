/** Adds the Assistant's `Session` class to the editor's lazily loaded bundle. */

import type { AssistantExtras } from '../canvas/canvases.js';
import { Session } from '../canvas/session.js';

export default { AssistantSession: Session } satisfies AssistantExtras;
