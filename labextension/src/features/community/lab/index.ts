/** Lets the canvas ask the server about community packages. */

import type { LabFeature } from '../../../lab/features.js';
import { askPackages, PACKAGES } from './packages.js';

export default {
  plugins: [],
  serverQuestions: { [PACKAGES]: askPackages }
} satisfies LabFeature;
