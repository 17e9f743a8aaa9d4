// Installed beside node_modules, so that scripts elsewhere can import packages through it.
export default name => import(name);
