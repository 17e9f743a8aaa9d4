name: visualgriddev
channels:
  - conda-forge
dependencies:
  - python=3.14
  - nodejs=26
  - jupyterlab>=4.6,<5
  - ipykernel>=7.4,<8
  - pip
