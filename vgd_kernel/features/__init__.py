"""One folder for each feature; `vgd_kernel.feature` has the contract."""
