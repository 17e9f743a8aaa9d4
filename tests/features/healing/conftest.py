import pytest_asyncio
from healed_plant import Plant


@pytest_asyncio.fixture
async def plant(tmp_path):
    plant = Plant(tmp_path)
    await plant.start()
    yield plant
    await plant.platform.stop()
