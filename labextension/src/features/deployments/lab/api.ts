/** Exports the deployment host, store, views and helpers for other features' JupyterLab code. */

export { DeploymentItem } from './DeploymentItem.js';
export { LogLines } from './LogLines.js';
export { DeploymentHost } from './deployment.js';
export { ClusterContext, ClusterStore } from './store.js';
export { deploymentName, deploymentOf } from '../model/deploymentName.js';
export { amountOf } from '../model/placement.js';
