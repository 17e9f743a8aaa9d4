name: visualgriddev
channels:
  - conda-forge
dependencies:
  - python=3.12
  - nodejs=22
  - jupyterlab>=4.6,<5
  - ipykernel>=7.1,<8
  - pip
