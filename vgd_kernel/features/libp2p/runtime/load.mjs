// Lies beside node_modules once that is installed, so that scripts elsewhere can import from it.
export default name => import(name);
